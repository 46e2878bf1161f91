package main

import (
	"os"
	"strconv"
	"strings"
	"syscall"
)

// releaseProgramPages drops the program's code and constants from the resident memory of this
// process. Go initializes the packages of all tools before main, which maps megabytes that a server
// never reads again. The pages stay in the page cache, so reading them again needs no I/O. If the
// release fails, the pages simply stay mapped.
func releaseProgramPages() {
	program, _ := os.Executable()
	smaps, _ := os.ReadFile("/proc/self/smaps")
	for _, m := range unchangedMappings(string(smaps), program) {
		_, _, _ = syscall.Syscall(syscall.SYS_MADVISE, uintptr(m.start), uintptr(m.end-m.start), syscall.MADV_DONTNEED)
	}
}

// mapping is a range of addresses.
type mapping struct{ start, end uint64 }

// unchangedMappings returns the read-only mappings of a file in which no page differs from the
// file. Releasing a modified mapping would undo its changes, such as the relocations of a
// position-independent build, or the breakpoints of a debugger.
func unchangedMappings(smaps, file string) (found []mapping) {
	var candidate mapping
	for line := range strings.Lines(smaps) {
		first, rest, _ := strings.Cut(line, " ")
		if first == "Anonymous:" && strings.TrimSpace(rest) == "0 kB" && candidate != (mapping{}) {
			found = append(found, candidate)
		}
		start, end, beginsMapping := strings.Cut(first, "-")
		if !beginsMapping {
			continue
		}
		candidate = mapping{}
		if file != "" && strings.HasPrefix(rest, "r-") && strings.HasSuffix(rest, " "+file+"\n") {
			candidate.start, _ = strconv.ParseUint(start, 16, 64)
			candidate.end, _ = strconv.ParseUint(end, 16, 64)
		}
	}
	return found
}
