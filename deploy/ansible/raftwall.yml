- name: Install or upgrade raftwall, and join the cluster
  hosts: firewalls
  become: true
  serial: 1
  vars:
    first: "{{ raftwall_first | default(groups.firewalls[0]) }}"
    node_options:
      [--yes, --id, "{{ inventory_hostname_short }}", --address, "{{ raftwall_address }}"]
  tasks:
    - name: Install keepalived and the tools
      ansible.builtin.apt:
        name: [keepalived, conntrack, nftables]

    - name: Copy the package
      ansible.builtin.copy:
        src: "{{ raftwall_package }}"
        dest: /var/cache/raftwall.deb
        mode: "0644"

    - name: Install the package
      ansible.builtin.apt:
        deb: /var/cache/raftwall.deb

    - name: Check whether this firewall is set up
      ansible.builtin.stat:
        path: /etc/raftwall/raftwall.yaml
      register: config

    - name: Create the cluster
      when: inventory_hostname == first and not config.stat.exists
      block:
        # An empty replacement of the first firewall would form a second cluster, and take the VIPs.
        - name: Require that a new cluster is wanted
          ansible.builtin.assert:
            that: raftwall_new_cluster | default(false) | bool
            fail_msg: For a new cluster, add -e raftwall_new_cluster=true. To join one, add -e raftwall_first=MEMBER.

        - name: Run raftwall init
          ansible.builtin.command:
            argv: "{{ ['raftwall', 'init', '--name', raftwall_cluster] + node_options + raftwall_init_options | default([]) }}"

    - name: Join the cluster
      when: inventory_hostname != first and not config.stat.exists
      block:
        - name: Create a token
          ansible.builtin.command: raftwall token create --ttl 15m --json
          delegate_to: "{{ first }}"
          register: token
          no_log: true

        - name: Run raftwall join
          ansible.builtin.command:
            argv: "{{ ['raftwall', 'join'] + node_options }}"
            stdin: "{{ (token.stdout | from_json).token }}"
          register: joined
          failed_when: false
          no_log: true

        - name: Show a failure without the token
          ansible.builtin.assert:
            that: joined.rc == 0
            fail_msg: "{{ joined.stderr }}"

    - name: Wait until this firewall is ready
      ansible.builtin.command: raftwall status --wait-ready 600
      changed_when: false

- name: Apply the cluster settings
  hosts: firewalls[0]
  become: true
  gather_facts: false
  tasks:
    - name: Run raftwall config apply
      when: raftwall_settings is defined
      ansible.builtin.command:
        cmd: raftwall config apply - --json
        stdin: "{{ raftwall_settings | to_yaml }}"
      register: applied
      changed_when: applied.rc == 0 and (applied.stdout | from_json).changed
