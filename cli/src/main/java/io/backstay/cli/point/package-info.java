/** Commands that create, copy, read and remove a volume's points, including backup and restore. */
package io.backstay.cli.point;
