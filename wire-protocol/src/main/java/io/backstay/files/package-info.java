/** The files inside a point, as an archive describes and sends them (rule W12). */
package io.backstay.files;
