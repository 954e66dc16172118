/** Repairs broken dqlite and cowsql clusters, such as those of LXD or MicroK8s. */
package io.backstay.cli.dqlite;
