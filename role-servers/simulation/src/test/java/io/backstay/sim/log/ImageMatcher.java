package io.backstay.sim.log;

import io.backstay.sim.log.VolumeHistory.MomentRange;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;

/** Finds the moments at which a volume had a given image. */
final class ImageMatcher {
  private final long[] image;
  private final long first;
  private final long last;
  private final List<MomentRange> matches = new ArrayList<>();

  ImageMatcher(long[] image, long first, long last) {
    this.image = image;
    this.first = first;
    this.last = last;
  }

  List<MomentRange> matches() {
    return matches;
  }

  /**
   * @param changes the changes, starting with the first one of this process
   */
  void scan(IncarnationHistory.Incarnation incarnation, Iterator<SectorChange> changes) {
    long until = Math.min(last, incarnation.latest());
    long[] held = incarnation.base().clone();
    int others = 0;
    for (int s = 0; s < held.length; s++) if (held[s] != image[s]) others++;
    long moment = incarnation.begin();
    if (others == 0) add(moment);
    while (moment < until && changes.hasNext()) {
      SectorChange change = changes.next();
      for (int s = change.from; s < change.to && moment < until; s++) {
        if (held[s] == image[s]) others++;
        held[s] = change.expectedNumber();
        if (held[s] == image[s]) others--;
        moment = change.momentAt(s);
        if (others == 0) add(moment);
      }
    }
  }

  private void add(long moment) {
    if (moment < first || moment > last) return;
    boolean continues = !matches.isEmpty() && matches.getLast().last() >= moment - 1;
    if (continues) matches.add(new MomentRange(matches.removeLast().first(), moment));
    else matches.add(new MomentRange(moment, moment));
  }
}
