package io.backstay.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Random;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

class DiffIdSetTest {
  @Test
  void diffIdsBehaveLikeASortedSet() {
    Random random = new Random(1);
    DiffIdSet ids = new DiffIdSet();
    DiffIdSet even = new DiffIdSet();
    TreeSet<DiffId> model = new TreeSet<>();
    for (int i = 0; i < 2000; i++) {
      // Around page boundaries.
      DiffId id =
          new DiffId(random.nextInt(3), 4094 + 4096L * random.nextInt(3) + random.nextInt(4));
      if (id.gid() % 2 == 0) even.add(id);
      if (random.nextInt(3) == 0) assertThat(ids.add(id)).isEqualTo(model.add(id));
      else assertThat(ids.remove(id)).isEqualTo(model.remove(id));
      assertThat(ids.stream()).containsExactlyElementsOf(model);
      assertThat(ids.size()).isEqualTo(model.size());
      assertThat(ids.without(even).first())
          .isEqualTo(model.stream().filter(diffId -> diffId.gid() % 2 == 1).findFirst());
      assertThat(ids.first(1))
          .isEqualTo(model.stream().filter(diffId -> diffId.session() == 1).findFirst());
      assertThat(ids.last(1))
          .isEqualTo(model.reversed().stream().filter(diffId -> diffId.session() == 1).findFirst());
    }
  }
}
