/** Lists and copies the files inside a point, and downloads whole points. */
package io.backstay.client.file;
