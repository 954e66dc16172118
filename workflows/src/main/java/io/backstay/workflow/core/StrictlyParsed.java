package io.backstay.workflow.core;

/**
 * A JSON object written by a user: an input or an answer. It is parsed strictly, so that a typo is
 * refused rather than ignored.
 */
public interface StrictlyParsed {}
