// Package userfile reads the files that settings name, such as key stores, JAAS files and keytabs.
//
// These files are often on a network file system, where any call may hang. Tools and starting
// servers wait, because they can do nothing without the file. A running server has the previous
// content, and others depend on it. So it calls [LimitWaits], and then gets [ErrNoAnswer].
package userfile
