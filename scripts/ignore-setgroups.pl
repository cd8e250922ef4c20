# ignore-setgroups.pl COMMAND...: runs a command for which setgroups(2) does nothing and succeeds.
# In the user namespace of an unprivileged user that call always fails, and keepalived then runs no script.
use strict;
use POSIX 'uname';

my %numbers = (x86_64 => [157, 116], aarch64 => [167, 159]);
if (my ($prctl, $setgroups) = @{ $numbers{ (uname)[4] } // [] }) {
  my ($PR_SET_SECCOMP, $SECCOMP_MODE_FILTER) = (22, 2);
  my $filter = pack '(S C C L)*',
    0x20, 0, 0, 0,             # Load the number of the call.
    0x15, 0, 1, $setgroups,    # If it is this one,
    0x06, 0, 0, 0x00050000,    # return errno 0.
    0x06, 0, 0, 0x7fff0000;    # Otherwise allow it.
  my $program = pack 'S x6 P', 4, $filter;
  syscall($prctl, $PR_SET_SECCOMP, $SECCOMP_MODE_FILTER, $program) == 0
    or warn "[setup] keepalived cannot run its scripts without root here, so the dashboard will show a warning: $!\n";
}
exec { $ARGV[0] } @ARGV or die "[setup] Cannot run $ARGV[0]: $!\n";
