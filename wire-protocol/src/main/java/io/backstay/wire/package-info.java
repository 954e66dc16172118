/**
 * Communication between hosts: checksummed frames, messages, commands and replies. Workflows and
 * the command line send commands through {@link io.backstay.wire.ServerRpc}.
 */
package io.backstay.wire;
