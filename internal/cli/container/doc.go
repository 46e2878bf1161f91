// Package container derives the settings of a server from the variables, files and volumes of a
// container that was written for another image, so that gregor's image can replace that image.
// Package images has the facts about those images.
//
// Start at [Open]. [Container.Role] tells which server is meant, and [Container.Broker],
// [Container.ZooKeeper] and [Container.Registry] return its settings.
//
// The package departs from the other images where data or security is at stake:
//   - Data goes to a volume if one is mounted, and data that exists is found again (datadir.go).
//   - A variable or file that requests TLS or a login is applied, refused or reported in a warning.
//     There are no default passwords.
package container
