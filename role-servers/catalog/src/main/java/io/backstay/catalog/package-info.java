/**
 * The catalog role of one host: the list of servers, and the reservations of volumes. Start reading
 * at {@link io.backstay.catalog.CatalogService}. Replies come from {@code CatalogCommandEvaluator},
 * a pure function of the immutable {@code CatalogState}. {@code FileCatalogStore} makes the changes
 * durable before the reply is sent. {@code CatalogLog} and {@code CatalogLogFormat} implement the
 * files.
 */
package io.backstay.catalog;
