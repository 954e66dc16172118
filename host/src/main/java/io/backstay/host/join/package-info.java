/** Lets hosts join a group that was created on another host. */
package io.backstay.host.join;
