/** Common to all roles: configuration, connections between servers, and access to the catalog. */
package io.backstay.server;
