package postgres

import (
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"golang.org/x/sys/unix"
)

// storageSources are the source files of PostgreSQL that report a failure to read or write data. The SQLSTATE does not tell: a missing
// library has the same one as a missing table file.
var storageSources = []string{"md.c", "fd.c", "bufmgr.c", "slru.c", "relmapper.c", "relcache.c"}

// storageFault returns the failure of this node's storage, which a failover cures, or nil. login is the result of a login. Exhausted
// resources (class 53) do not count: load would follow the primary, and a full disk lowers the promotion score.
func (s settings) storageFault(login error) error {
	if e, ok := errors.AsType[*pgconn.PgError](login); ok && slices.Contains(storageSources, e.File) && !strings.HasPrefix(e.Code, "53") {
		return e
	}
	return s.asOwner(func() error {
		f, err := os.OpenFile(s.inData("global/pg_control"), os.O_RDWR, 0)
		if errors.Is(err, unix.EROFS) || errors.Is(err, unix.EIO) {
			return err
		}
		_ = f.Close() // nothing was written
		return nil
	})
}
