/** The activities that query the servers and make a workflow's plan. */
package io.backstay.planning;
