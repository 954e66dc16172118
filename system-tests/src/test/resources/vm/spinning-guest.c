/* A multiboot guest for CaptureRaceIT. It writes block after block to two legacy virtio disks: write n fills a block of disk
 * n % 2 with n. After its first writes, it polls the queue without touching a device register. Like a guest under KVM, it can
 * then submit requests while QEMU holds its global lock. */
typedef unsigned char u8;
typedef unsigned short u16;
typedef unsigned int u32;

asm(".text; .align 4; .long 0x1BADB002, 0, -0x1BADB002; .globl _start; _start: mov $0x400000, %esp; call main");

#define OUT(type, port, value) asm volatile("out %0, %1" ::"a"((type)(value)), "d"((u16)(port)) : "memory")
enum { FEATURES = 4, QUEUE_ADDRESS = 8, QUEUE_SELECT = 14, QUEUE_NOTIFY = 16, STATUS = 18 };
enum { VIRTIO_BLOCK = 0x10011af4, FEATURE_FLUSH = 1 << 9, NEXT = 1, DEVICE_WRITES = 2 };

static u32 ports[2];
static volatile u32 *const block = (u32 *)0x600000;

static volatile u32 *queue(int disk) { return (u32 *)(0x500000 + disk * 0x10000); }

static u32 read_pci(int slot, int offset) {
  u32 value;
  OUT(u32, 0xcf8, 1u << 31 | slot << 11 | offset);
  asm volatile("in %1, %0" : "=a"(value) : "d"((u16)0xcfc));
  return value;
}

static void open_disk(int disk, int slot) {
  u32 port = ports[disk] = read_pci(slot, 16) & ~3;
  read_pci(slot, 4);
  OUT(u16, 0xcfc, 7); /* enables bus mastering */
  OUT(u8, port + STATUS, 0);
  OUT(u8, port + STATUS, 3);
  OUT(u32, port + FEATURES, FEATURE_FLUSH);
  OUT(u16, port + QUEUE_SELECT, 0);
  OUT(u32, port + QUEUE_ADDRESS, (u32)queue(disk) >> 12);
  OUT(u8, port + STATUS, 7);
}

/* Returns the device's status: 0 for success. */
static int write_block(int disk, u32 index, int notifies) {
  volatile u32 *descriptors = queue(disk), *header = descriptors + 4096;
  volatile u16 *available = (u16 *)(descriptors + 1024), *used = (u16 *)(descriptors + 2048);
  header[0] = 1, header[2] = index * 8;
  descriptors[0] = (u32)header, descriptors[2] = 16, descriptors[3] = NEXT | 1 << 16;
  descriptors[4] = (u32)block, descriptors[6] = 4096, descriptors[7] = NEXT | 2 << 16;
  descriptors[8] = (u32)(header + 4), descriptors[10] = 1, descriptors[11] = DEVICE_WRITES;
  available[1]++;
  if (notifies) OUT(u16, ports[disk] + QUEUE_NOTIFY, 0);
  while (used[1] != available[1]) {}
  return header[4];
}

void main(void) {
  for (int slot = 0, disk = 0; disk < 2; slot++)
    if (read_pci(slot, 0) == VIRTIO_BLOCK) open_disk(disk++, slot);
  for (u32 n = 1;; n++) {
    for (int i = 0; i < 1024; i++) block[i] = n;
    if (write_block(n % 2, n * 0x9e3779b1 >> 26, n <= 4)) asm volatile("cli; hlt");
  }
}
