/** The files inside a point, as an archive describes and sends them. */
package io.backstay.files;
