/** The virtual machines of all hosts: listing, adding, restoring and rehearsing them. */
package io.backstay.client.vm;
