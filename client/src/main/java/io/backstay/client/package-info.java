/** The Java API of a group. Start with {@link io.backstay.client.GroupClient}. */
package io.backstay.client;
