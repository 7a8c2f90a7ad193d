// Keeps files in the page cache until standard input closes. Some hosts evict idle pages within
// seconds, even if memory is free. Prints an empty line once the files are cached.
// usage: pin FILE...
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

int main(int argc, char **argv) {
  for (int i = 1; i < argc; i++) {
    int file = open(argv[i], O_RDONLY);
    off_t size = lseek(file, 0, SEEK_END);
    void *pages = mmap(NULL, size, PROT_READ, MAP_SHARED, file, 0);
    if (pages == MAP_FAILED || mlock(pages, size) != 0) return perror(argv[i]), 1;
  }
  puts("");
  fflush(stdout);
  while (getchar() != EOF) {}
}
