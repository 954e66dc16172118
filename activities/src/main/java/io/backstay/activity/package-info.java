/**
 * Temporal activities. Most start or attach to an operation on one server and then watch it (rules
 * K2 to K4). Volume data never passes through an activity.
 */
package io.backstay.activity;
