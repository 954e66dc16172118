/** Records of settings, in the words that commands and configuration files share. */
package io.backstay.client.settings;
