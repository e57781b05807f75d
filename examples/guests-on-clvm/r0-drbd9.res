# /etc/drbd.d/r0.res for both servers: the disk of the shared volume group. Written for DRBD 9.
resource r0 {
	protocol C;
	device /dev/drbd0 minor 0;
	disk /dev/sdb;
	meta-disk internal;

	on node1 { address 10.30.0.1:7789; }
	on node2 { address 10.30.0.2:7789; }

	# The rest is from packaging/drbd/picket-drbd-9.conf, plus allow-two-primaries so that both servers can write.
	options {
		auto-promote no;
	}
	net {
		fencing resource-and-stonith;
		allow-two-primaries yes;
		ping-int 2;
		verify-alg crc32c; # required by: drbdadm verify r0
	}
	handlers {
		# The timeout must exceed deadtime plus one fence, and be below the start timeout of <drbd> (90 s). See docs/drbd.md.
		fence-peer          "/usr/bin/picket-drbd-fence-peer --timeout 60";
		unfence-peer        "/usr/bin/picket-drbd-unfence-peer unfence-peer";
		after-resync-target "/usr/bin/picket-drbd-unfence-peer after-resync-target";
	}
}
