package io.backstay.client.point;

import io.backstay.model.Point;
import io.backstay.policy.ChosenPoint;
import java.util.Optional;

/**
 * The point that a restore would use, and its neighbours at the same archive.
 *
 * @param gapSeconds how much older the point is than the requested time; 0 if no time was requested
 * @param evidence why the point is valid for the requested time
 */
public record PointWithNeighbours(
    String archive,
    Point point,
    double gapSeconds,
    Optional<ChosenPoint.StillValidReason> evidence,
    Optional<Point> previous,
    Optional<Point> next) {}
