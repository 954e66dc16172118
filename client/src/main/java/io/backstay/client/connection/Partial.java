package io.backstay.client.connection;

import java.util.Map;

/**
 * A result that may be incomplete because some servers failed or were unreachable.
 *
 * @param missing the reason for each such server, by name; empty if the result is complete
 */
public record Partial<T>(T value, Map<String, String> missing) {}
