/** Lists and copies the files inside a point, and downloads whole points (rules W12, W13). */
package io.backstay.client.file;
