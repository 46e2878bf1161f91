package harness

import "golang.org/x/sys/unix"

// preferHugePages makes b take the large free blocks of memory, which the page cache uses too. Without them it takes small pages.
func preferHugePages(b []byte) { _ = unix.Madvise(b, unix.MADV_HUGEPAGE) }
