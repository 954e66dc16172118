/**
 * The proxy role: converts the log of a volume to diffs and sends them to the archives. Start
 * reading at {@link io.backstay.proxy.ProxyService}.
 */
package io.backstay.proxy;
