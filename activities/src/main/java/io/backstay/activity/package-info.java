/**
 * Temporal activities. Most start or attach to an operation on one server and then watch it. Volume
 * data never passes through an activity.
 */
package io.backstay.activity;
