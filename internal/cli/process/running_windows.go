package process

import (
	"encoding/binary"
	"errors"
	"path/filepath"
	"strings"
	"unsafe"

	"golang.org/x/sys/windows"
)

// List returns the gregor servers on this machine, which are the processes that have called
// [AcceptStop]. It does not open handles to unrelated processes.
func List() ([]Running, error) {
	snapshot, err := windows.CreateToolhelp32Snapshot(windows.TH32CS_SNAPPROCESS, 0)
	if err != nil {
		return nil, err
	}
	defer windows.CloseHandle(snapshot)
	var all []Running
	entry := windows.ProcessEntry32{Size: uint32(unsafe.Sizeof(windows.ProcessEntry32{}))}
	for err = windows.Process32First(snapshot, &entry); err == nil; err = windows.Process32Next(snapshot, &entry) {
		p, err := describeServer(int(entry.ProcessID))
		p.Denied = errors.Is(err, windows.ERROR_ACCESS_DENIED)
		if err == nil || p.Denied {
			all = append(all, p)
		}
	}
	if !errors.Is(err, windows.ERROR_NO_MORE_FILES) {
		return nil, err
	}
	return all, nil
}

func hasEnded(pid int) bool {
	p, err := windows.OpenProcess(windows.SYNCHRONIZE, false, uint32(pid))
	if err != nil {
		return true
	}
	defer windows.CloseHandle(p)
	state, _ := windows.WaitForSingleObject(p, 0)
	return state != uint32(windows.WAIT_TIMEOUT)
}

// describeServer reads the command line and the working directory from a server's memory: Windows
// has no call that returns the latter.
func describeServer(pid int) (Running, error) {
	p := Running{Pid: pid}
	event, err := openStopEvent(pid)
	if err != nil {
		return p, err
	}
	defer windows.CloseHandle(event)
	server, err := windows.OpenProcess(windows.PROCESS_QUERY_INFORMATION|windows.PROCESS_VM_READ, false, uint32(pid))
	if err != nil {
		return p, err
	}
	defer windows.CloseHandle(server)

	// This is PROCESS_BASIC_INFORMATION without Go pointers: the garbage collector must not see
	// addresses of another process.
	var basic struct{ _, environmentBlock, _, _, _, _ uintptr }
	err = windows.NtQueryInformationProcess(server, windows.ProcessBasicInformation,
		unsafe.Pointer(&basic), uint32(unsafe.Sizeof(basic)), nil)
	memory := foreignMemory{process: server, err: err}
	var layout windows.RTL_USER_PROCESS_PARAMETERS
	parameters := memory.pointer(basic.environmentBlock + unsafe.Offsetof(windows.PEB{}.ProcessParameters))
	p.Dir = memory.text(parameters + unsafe.Offsetof(layout.CurrentDirectory))
	p.Program = memory.text(parameters + unsafe.Offsetof(layout.ImagePathName))
	commandLine := memory.text(parameters + unsafe.Offsetof(layout.CommandLine))
	if memory.err != nil {
		return p, memory.err
	}
	if program, err := filepath.EvalSymlinks(p.Program); err == nil {
		p.Program = program
	}
	p.Args, err = windows.DecomposeCommandLine(commandLine)
	if len(p.Args) > 0 {
		p.Args[0] = strings.ToLower(p.Args[0]) // The user may have typed GREGOR.EXE.
	}
	return p, err
}

// foreignMemory reads the memory of another process. After the first error it returns zeros.
type foreignMemory struct {
	process windows.Handle
	err     error
}

func (m *foreignMemory) read(address uintptr, into []byte) {
	if m.err == nil && len(into) > 0 {
		m.err = windows.ReadProcessMemory(m.process, address, &into[0], uintptr(len(into)), nil)
	}
}

func (m *foreignMemory) pointer(address uintptr) uintptr {
	var value [8]byte
	m.read(address, value[:unsafe.Sizeof(address)])
	return uintptr(binary.LittleEndian.Uint64(value[:]))
}

// text reads a UNICODE_STRING.
func (m *foreignMemory) text(address uintptr) string {
	var sizeBytes [2]byte
	m.read(address, sizeBytes[:])
	data := make([]byte, binary.LittleEndian.Uint16(sizeBytes[:]))
	m.read(m.pointer(address+unsafe.Offsetof(windows.NTUnicodeString{}.Buffer)), data)
	units := make([]uint16, len(data)/2)
	for i := range units {
		units[i] = binary.LittleEndian.Uint16(data[2*i:])
	}
	return windows.UTF16ToString(units)
}
