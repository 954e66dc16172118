/** The gateway's view of the group: one periodic survey for all viewers. */
package io.backstay.gateway.survey;
