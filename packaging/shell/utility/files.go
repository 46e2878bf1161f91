package utility

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"time"
)

// each calls do for every word that is not an option, and continues after errors.
func each(args []string, known string, do func(o options, name string) error) error {
	o, names, err := parse(args, known)
	for _, name := range names {
		err = errors.Join(err, do(o, name))
	}
	return err
}

// read calls do with each file, or with standard input.
func read(names []string, do func(*os.File) error) (failed error) {
	if len(names) == 0 {
		return do(os.Stdin)
	}
	for _, name := range names {
		if name == "-" {
			failed = errors.Join(failed, do(os.Stdin))
		} else if f, err := os.Open(name); err != nil {
			failed = errors.Join(failed, err)
		} else {
			failed = errors.Join(failed, do(f), f.Close())
		}
	}
	return failed
}

func cat(args []string) error {
	_, names, err := parse(args, "")
	if err != nil {
		return err
	}
	return read(names, func(f *os.File) error {
		_, err := io.Copy(os.Stdout, f)
		return err
	})
}

func ls(args []string) error {
	if _, names, _ := parse(args, "1al"); len(names) == 0 {
		args = append(args, ".")
	}
	return each(args, "1al", func(o options, name string) error {
		show := func(info fs.FileInfo, name string) {
			if o.has('l') {
				fmt.Printf("%s %12d %s ", info.Mode(), info.Size(), info.ModTime().Format(time.DateTime))
			}
			fmt.Println(name)
		}
		if info, err := os.Stat(name); err == nil && !info.IsDir() {
			show(info, name)
			return nil
		}
		entries, err := os.ReadDir(name)
		for _, e := range entries {
			if info, err := e.Info(); err == nil && (o.has('a') || !strings.HasPrefix(e.Name(), ".")) {
				show(info, e.Name())
			}
		}
		return err
	})
}

func mkdir(args []string) error {
	return each(args, "p", func(o options, name string) error {
		if o.has('p') {
			return os.MkdirAll(name, 0o777)
		}
		return os.Mkdir(name, 0o777)
	})
}

func rm(args []string) error {
	return each(args, "rf", func(o options, name string) error {
		switch info, err := os.Lstat(name); {
		case errors.Is(err, fs.ErrNotExist) && o.has('f'):
			return nil
		case err != nil:
			return err
		case info.IsDir() && !o.has('r'):
			return fmt.Errorf("%s is a directory", name)
		case strings.Trim(name, "/") == "":
			return errors.New("refusing to remove /")
		}
		return os.RemoveAll(name)
	})
}

func touch(args []string) error {
	return each(args, "", func(_ options, name string) error {
		if err := os.Chtimes(name, time.Now(), time.Now()); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return os.WriteFile(name, nil, 0o666)
	})
}
