/* The application in the guest of "backstay bench vm": SQLite transactions, one after the other, each synced to the disk.
 * Every second, it prints their number and the duration of the slowest. It also runs the SQL statements on its input. */
#include <poll.h>
#include <sqlite3.h>
#include <stdio.h>
#include <time.h>

static double now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec + time.tv_nsec / 1e9;
}

static int print_row(void *unused, int columns, char **values, char **names) { return printf("row %s\n", values[0]) < 0; }

static void run(sqlite3 *db, const char *sql) {
  if (sqlite3_exec(db, sql, print_row, NULL, NULL) != SQLITE_OK) printf("error %s\n", sqlite3_errmsg(db));
}

int main(void) {
  sqlite3 *db;
  char line[256];
  sqlite3_open("/mnt/shop.db", &db);
  run(db, "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL");
  for (;;) {
    int count = 0;
    double slowest = 0, start = now(), last = start;
    for (; last < start + 1; count++) {
      run(db, "UPDATE accounts SET data = randomblob(1000) WHERE id = (SELECT abs(random()) % 200000)");
      double end = now();
      if (end - last > slowest) slowest = end - last;
      last = end;
    }
    printf("transactions %d %f %f.\n", count, last - start, slowest);
    if (poll(&(struct pollfd){0, POLLIN}, 1, 0) > 0 && fgets(line, sizeof line, stdin)) run(db, line);
  }
}
