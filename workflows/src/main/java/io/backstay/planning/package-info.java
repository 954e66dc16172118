/** Activities that collect facts for the decisions in the policy and recovery packages. */
package io.backstay.planning;
