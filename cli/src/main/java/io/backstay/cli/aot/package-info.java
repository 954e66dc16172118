/** A short training run of all servers after a build. The JVM records it to speed up startup. */
package io.backstay.cli.aot;
