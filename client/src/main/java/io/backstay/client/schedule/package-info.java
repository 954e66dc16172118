/** Schedules, policies and retention. */
package io.backstay.client.schedule;
