/** Types shared by all parts of the API: the connection, errors and incomplete answers. */
package io.backstay.client.connection;
