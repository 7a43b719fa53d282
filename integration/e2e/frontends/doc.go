// Package frontends tests the real pcs, crmsh and Ansible modules on a lab cluster that has paceline's tools in the place of Pacemaker's.
// `make frontends` downloads them and runs the tests.
package frontends
